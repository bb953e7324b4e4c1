// SPDX-License-Identifier: MIT
// Creates the page's API client. Its URL is relative to the page, so a proxy may serve page and API below any path.

import { Client } from "./client";

export { ApiError, asApiError } from "./errors";
export { hex, type Int64, int, type ResponseHeader } from "./messages";

export const api = new Client(new URL("..", location.href).href.slice(0, -1));
