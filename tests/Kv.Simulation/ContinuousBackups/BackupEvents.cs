namespace Kv.Simulation.ContinuousBackups;

/// <summary>The names of the continuous backup's events that a run counts, beside the <see cref="StorageEvents"/>.</summary>
internal static class BackupEvents
{
    public const string Base = "backup: base uploaded";
    public const string Gap = "backup: gap";
    public const string ExpiredBase = "backup: expired base deleted";
    public const string DeletedSegment = "backup: unused segment deleted";
    public const string RebuiltRevision = "backup: revision rebuilt";
    public const string RebuiltTime = "backup: time rebuilt";
    public const string RebuiltLatest = "backup: latest state rebuilt";
    public const string RebuiltVerified = "backup: verified point rebuilt";
    public const string DamagedUpload = "backup: upload damaged";
    public const string Repaired = "backup: damaged base replaced";
    public const string Refusal = "backup: point refused";
    public const string Takeover = "backup: killed uploader replaced in time";
    public const string RestoredCluster = "backup: cluster restored";
}
