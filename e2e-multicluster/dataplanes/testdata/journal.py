"""The database of orders.py and job.py: one file for all units, so it shows the order of their writes. It has no fence."""
import fcntl
import os

UNIT = os.environ["UNIT"]


def write(shards, note, in_time):
    """Appends a line for each shard, unless it is too late. The lock makes the check and the write one step."""
    with open(os.environ["JOURNAL"], "a") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        if not in_time():
            return False
        file.write("".join(f"{shard} {UNIT} {note}\n" for shard in shards))
        return True
