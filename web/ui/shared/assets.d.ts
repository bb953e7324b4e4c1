// SPDX-License-Identifier: MIT
// A component imports its style sheet, and esbuild joins them.
declare module "*.css";
