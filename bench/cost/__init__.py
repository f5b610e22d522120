"""Sections of bench/run: what the data types cost, beside Redis."""
