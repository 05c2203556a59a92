"""Settles keys that have a note. The application asks its provider, and the guard's SQL accepts the verdict or not."""
