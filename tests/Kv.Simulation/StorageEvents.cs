namespace Kv.Simulation;

/// <summary>The names of the storage engine's events that a run counts. The counts show that the seeds reach each of them.</summary>
internal static class StorageEvents
{
    public const string Format1Checkpoint = "checkpoint of format 1";
    public const string Migration = "migration from format 1";
    public const string Manifest = "incremental checkpoint";
    public const string Rewrite = "checkpoint that rewrites segments";
    public const string ValuesInSegments = "checkpoint while values are read from segments";
    public const string Scrub = "segment scrubbed";
    public const string SegmentsReceived = "snapshot received as segments";
    public const string TransferResumed = "transfer resumed within a segment";
    public const string SpaceWithoutHelp = "full disk that gives space back without help";
    public const string SpaceAfterFreeing = "full disk that gives space back after the named bytes are freed";
    public const string StopForDamage = "stop that names a damaged file";
    public const string RefusalForDamage = "refusal that names a damaged file";
    public const string WatchEndedByDamage = "watcher cancelled at a lost value";
    public const string CompactionForDamage = "compaction after the alarm of a lost value";
}
