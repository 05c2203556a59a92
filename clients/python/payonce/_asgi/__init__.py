"""FastAPI and Starlette. A request passes through guard, exchange and endpoint, and then to an attempt of the core."""
