# SPDX-License-Identifier: MIT
"""Tests which changes of a source `make mutation` can draw."""
import unittest

from changes import find_changes

SOURCE = """/* a < b */
#define LESS(a, b) \\
    ((a) < (b))
static const int table[] = {1 + 1};

static int queue_push(struct queue *queue, int item)
{
    int *slot = queue->items;

    assert(queue->count <= queue->size);
    if (queue->count == queue->size && grow(queue, "a < b")) /* x > y */
        return -1;
    slot[queue->count] = item << 1;
    queue->count++;
    free(slot);
    wake(queue,
         item);
    return queue->count - 1;
}
"""


def added_lines(change):
    return [line[1:].strip() for line in change.describe(SOURCE).split("\n") if line.startswith("+")]


class Changes(unittest.TestCase):
    def test_each_kind_is_found_and_nothing_else(self):
        self.assertEqual(sorted((change.line(SOURCE), *added_lines(change)) for change in find_changes(SOURCE)), [
            (11, 'if (!(queue->count == queue->size && grow(queue, "a < b"))) /* x > y */'),
            (11, 'if (queue->count != queue->size && grow(queue, "a < b")) /* x > y */'),
            (11, 'if (queue->count == queue->size || grow(queue, "a < b")) /* x > y */'),
            (13, ";"), (14, ";"), (16, ";"),
            (18, "return queue->count ;")])

    def test_a_statement_of_two_lines_goes_whole(self):
        change, = (change for change in find_changes(SOURCE) if change.line(SOURCE) == 16)
        self.assertEqual(change.describe(SOURCE), "-    wake(queue,\n-         item);\n+    ;")


if __name__ == "__main__":
    unittest.main()
