/* SPDX-License-Identifier: MIT */
/* tally FOLDER DIGIT -- adds the digit to the machine of tallies.h, for the scene "digests".
 * It prints the sum, or "refused" if the journal's notes contradict that digit. */
#include "tallies.h"

#include <stdio.h>

int main(int argc, char **argv)
{
    int sum;

    if (argc != 3)
        return 64;
    sum = tally_add(argv[1], (uint8_t)(argv[2][0] - '0'));
    if (sum == DECREE_VERSION)
        puts("refused");
    else
        printf("%d\n", sum);
    return 0;
}
