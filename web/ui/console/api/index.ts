// SPDX-License-Identifier: MIT
// Creates the page's API client. Its URL is relative to the page's folder, so a proxy may put both below a path.

import { Client } from "./client";

export { ApiError, asApiError } from "./errors";
export { hex, type Int64, int, type ResponseHeader } from "./messages";

export const api = new Client(new URL("..", location.href).href.slice(0, -1));
