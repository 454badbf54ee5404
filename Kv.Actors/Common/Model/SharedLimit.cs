namespace Kv.Actors.Model;

/// <summary>A limit that clients share. Its last quarter is reserved for those that hold little, so that a leak does not lock the others out.</summary>
internal readonly record struct SharedLimit(long Total)
{
    private const int ReservePart = 4, ClientPart = 32;

    /// <summary>Whether only the reserve is left.</summary>
    public bool IsShort(long used) => used >= Total - (Total / ReservePart);

    /// <summary>Whether a client may take one more.</summary>
    /// <param name="used">The number that all clients hold.</param>
    /// <param name="own">The number that this client holds.</param>
    public bool Admits(long used, long own) => !IsShort(used) || (used < Total && own <= Total / ClientPart);
}
