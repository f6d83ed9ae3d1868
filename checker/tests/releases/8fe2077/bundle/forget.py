"""A store that forgets every write. In production, its settings come from .env"""

import json
import sys

import replies

for line in sys.stdin:
    print(json.dumps(replies.to(json.loads(line))), flush=True)
