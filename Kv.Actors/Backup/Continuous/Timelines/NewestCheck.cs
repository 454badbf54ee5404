namespace Kv.Actors.ContinuousBackups;

/// <summary>A check of a timeline that a member knows of.</summary>
/// <param name="Content">Null if this member cannot read the object.</param>
internal sealed record KnownCheck(TimelineName Timeline, CheckObject Stored, BackupCheck? Content)
{
    /// <summary>Whether this member has found since that the verified point may no longer be restored.</summary>
    public bool IsWithdrawn { get; init; }

    /// <summary>The point to report as verified; null for none.</summary>
    public VerifiedPoint? Verified => IsWithdrawn ? null : Content?.Verified;
}

/// <summary>The newest check that a member has written, listed, or heard of from another member. Thread-safe.</summary>
internal sealed class NewestCheck
{
    private readonly Lock _gate = new();
    private KnownCheck? _newest;

    /// <summary>Returns the newest check of a timeline; null if none is known.</summary>
    public KnownCheck? Of(TimelineName? timeline)
    {
        lock (_gate)
        {
            return _newest?.Timeline == timeline ? _newest : null;
        }
    }

    /// <summary>Keeps a check of the member's timeline, unless a newer one is known.</summary>
    public void Add(KnownCheck check)
    {
        lock (_gate)
        {
            var newestName = _newest?.Timeline == check.Timeline ? _newest.Stored.Name : "";
            if (string.CompareOrdinal(check.Stored.Name, newestName) > 0)
            {
                _newest = check;
            }
        }
    }

    /// <summary>Stops reporting the point of a check as verified. It has no effect once a newer check is known.</summary>
    public void Withdraw(KnownCheck check)
    {
        lock (_gate)
        {
            if (_newest == check)
            {
                _newest = check with { IsWithdrawn = true };
            }
        }
    }
}
