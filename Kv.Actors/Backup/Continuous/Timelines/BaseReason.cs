namespace Kv.Actors.ContinuousBackups;

/// <summary>Why a new base is due.</summary>
internal enum BaseReason
{
    /// <summary>The timeline has no base yet.</summary>
    NoBase,

    /// <summary>Entries after the newest base are missing.</summary>
    Gap,

    /// <summary>The newest base or the log after it is damaged, or the base has another key.</summary>
    Unusable,

    /// <summary>The newest base is older than the interval.</summary>
    Interval,

    /// <summary>The log since the newest base is at least twice as large as the upload of a new one.</summary>
    LogSize,

    /// <summary>The voters have changed since the newest base.</summary>
    Members,
}
