"""An Amazon SQS-compatible server for tests.

With pytest, name the ``sqsd`` fixture. With other frameworks, start a server yourself::

    with Sqsd() as sqsd, mock.patch.dict(os.environ, sqsd.env):
        ...
"""

from sqsd._process import SqsdError, binary
from sqsd._server import Event, Message, Notification, Sqsd, Timeline

__all__ = ["Event", "Message", "Notification", "Sqsd", "SqsdError", "Timeline", "binary"]
