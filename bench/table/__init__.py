# SPDX-License-Identifier: MIT
"""The rows of the case `table`. rows.py says what a row is, and cases/table.py runs them."""
