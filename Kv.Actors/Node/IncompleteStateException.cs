namespace Kv.Actors.Node;

/// <summary>A snapshot is refused, because the member's state may lack writes that it served before its last start.</summary>
internal sealed class IncompleteStateException() : IOException(
    "kvactors: a snapshot of this member may lack writes that it has served, because it has no record of a graceful stop and has not caught up with a "
    + "leader since its start. Start the other members, or use one of them. If they are lost for good, keep this member's data directory: stop the "
    + "member and run kvactors recover, which continues with its whole log");
