"""Support for FastAPI and Starlette.

A request passes through guard.py, exchange.py and endpoint.py, and then reaches an Attempt from _claims.
Its success is stored on the way out, in marker.py.
"""
