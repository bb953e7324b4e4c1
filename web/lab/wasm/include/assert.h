/* SPDX-License-Identifier: MIT */
/* assert.h -- replaces libc's header in WebAssembly. An assert reports its place to the page, which
 * ends the run. It omits the text of its condition, which keeps the download small. */
#ifndef DECREE_LAB_WASM_ASSERT_H
#define DECREE_LAB_WASM_ASSERT_H

__attribute__((import_module("page"), import_name("fail"))) _Noreturn void page_fail(
    const char *file, int line);

#define assert(condition) ((condition) ? (void)0 : page_fail(__FILE__, __LINE__))

#endif
