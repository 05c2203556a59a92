"""Talking to PostgreSQL: the drivers, the guard's own connections and their time limits."""
