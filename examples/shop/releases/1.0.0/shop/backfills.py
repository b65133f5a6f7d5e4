# Pairs of the rows that are still to be filled, and their new values. `manage backfill` applies them.
BACKFILLS = []
