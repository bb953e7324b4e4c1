# SPDX-License-Identifier: MIT
# The unit tests of src/features/. Their tests with whole processes are in tests/e2e/ and tests/pmmc/.
subdir('migration')
subdir('takeover')
subdir('backup')
subdir('insight')
subdir('groups')
subdir('origins')
