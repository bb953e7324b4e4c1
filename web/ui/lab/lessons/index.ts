// SPDX-License-Identifier: MIT
// The lessons, in the order in which they build on each other.

import { duels } from "./duels";
import type { Exercise } from "./exercise";
import { failOver } from "./fail-over";
import { log } from "./log";
import { members } from "./members";
import { onePhase } from "./one-phase";
import { partitions } from "./partitions";
import { promises } from "./promises";
import { quorums } from "./quorums";
import { register } from "./register";

export const lessons: Exercise[] = [onePhase, promises, duels, quorums, register, log, failOver, partitions, members];
