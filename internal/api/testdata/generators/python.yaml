post_hooks: [] # The generated client is only run, so it needs no formatter.
