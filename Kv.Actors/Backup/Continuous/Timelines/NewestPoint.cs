namespace Kv.Actors.ContinuousBackups;

/// <summary>The name and the size of an object that a restore needs.</summary>
internal readonly record struct NeededObject(string Name, long Bytes);

/// <summary>The objects that the newest restorable state of a timeline needs, and their condition as far as it is known.</summary>
/// <param name="Tip">The end of the timeline.</param>
/// <param name="Bases">All its bases, oldest first.</param>
internal sealed record NewestPoint(TimelineTip Tip, IReadOnlyList<BaseObject> Bases)
{
    /// <summary>The manifest of the newest base, and the parts of its segments.</summary>
    public IReadOnlyList<NeededObject> BaseObjects { get; init; } = [];

    /// <summary>The log objects to replay after that base, in order.</summary>
    public IReadOnlyList<LogObject> Log { get; init; } = [];

    /// <summary>Names one of these objects that is missing, archived or altered; null if none is known.</summary>
    public string? Damage { get; init; }

    /// <summary>Names the key of the newest base if this member does not have it; null otherwise.</summary>
    public string? MissingKey { get; init; }

    /// <summary>Why this member could not restore the state; null if no reason is known.</summary>
    public string? Problem => Damage ?? MissingKey;

    /// <summary>Whether a point that was verified earlier can still be restored, as far as this listing shows.</summary>
    public bool Confirms(VerifiedPoint verified)
    {
        if (Problem is not null)
        {
            return false;
        }

        var isNewestBase = verified.Base == Tip.Base?.Name;
        return isNewestBase ? Tip.End?.Index >= verified.Position.Index : Bases.Any(stored => stored.Name == verified.Base);
    }
}
