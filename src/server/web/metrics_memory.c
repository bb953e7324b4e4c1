/* SPDX-License-Identifier: MIT */
/* metrics_memory.c -- the member's limit of memory, and how much of its part the state takes. */
#include <stdio.h>

#include "member_memory.h"
#include "metrics_inside.h"
#include "metrics_text.h"

static void memory_put_gauge(struct byte_buffer *out, const char *name, const char *help,
                             uint64_t number)
{
    metrics_family(out, name, "gauge", help);
    metrics_number(out, name, NULL, number);
}

void metrics_memory_put(const struct member_memory *memory, struct byte_buffer *out)
{
    char label[METRICS_LABELS_BYTES];

    if (memory == NULL)
        return;
    (void)snprintf(label, sizeof(label), "source=\"%s\"", memory->limit.source);
    metrics_family(out, "decree_memory_limit_bytes", "gauge",
                   "The memory that this member may use. The label source says what sets it.");
    metrics_number(out, "decree_memory_limit_bytes", label, memory->limit.bytes);
    memory_put_gauge(out, "decree_memory_state_bytes",
                     "Size of the index, leases, users, registers and the ordered log.",
                     memory->state_bytes);
    memory_put_gauge(out, "decree_memory_state_limit_bytes",
                     "The part of the memory limit for the state. Above it, writes are refused.",
                     memory->budget.state);
    memory_put_gauge(out, "decree_memory_full",
                     "1 while this member refuses writes for lack of memory.", memory->is_full);
    memory_put_gauge(out, "decree_memory_spilled_bytes",
                     "Parts of the index and of waiting answers that are in files.",
                     spill_heap_file_bytes(memory->stores) + spill_heap_file_bytes(memory->spools));
}
