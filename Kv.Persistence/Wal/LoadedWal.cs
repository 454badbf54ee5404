using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>The result of reading a log with <see cref="WalLoader"/>, and the position at which writing continues.</summary>
/// <param name="LogId">The log's identity.</param>
/// <param name="First">Sequence of the oldest segment.</param>
/// <param name="NeededFrom">Lowest segment still needed, as recorded in the log.</param>
/// <param name="Next">The position of the next record; everything before it is durable.</param>
/// <param name="Last">The segment of <paramref name="Next"/>, open for writing; the receiver closes it.</param>
/// <param name="LastBytes">That segment's size.</param>
/// <param name="Recovery">What was read, and what was cut off.</param>
internal sealed record LoadedWal(Guid LogId, long First, long NeededFrom, WalPosition Next, IDiskFile Last, long LastBytes, WalRecovery Recovery);
