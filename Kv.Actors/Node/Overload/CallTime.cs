namespace Kv.Actors.Overload;

/// <summary>The time for which the caller of a request waits. The default is <see cref="Patient"/>.</summary>
/// <param name="MayGiveUp">Whether an overloaded member may refuse the request for its age.</param>
/// <param name="Timeout">The caller's timeout; null if the protocol does not tell it.</param>
/// <param name="Age">The part of the timeout that has passed.</param>
internal readonly record struct CallTime(bool MayGiveUp, TimeSpan? Timeout = null, TimeSpan Age = default)
{
    /// <summary>A caller that waits for as long as it takes, or whose request is one of several steps.</summary>
    public static CallTime Patient => default;

    /// <summary>A caller that disconnects when its time is up.</summary>
    public static CallTime Unknown => new(MayGiveUp: true);

    public bool IsExpired => Age >= Timeout;

    /// <summary>Whether the request has already spent much of its time, such as behind others in its connection.</summary>
    public bool IsDelayed => Timeout is { } timeout && Age.Ticks > timeout.Ticks / 4;
}
