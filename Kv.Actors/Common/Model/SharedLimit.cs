namespace Kv.Actors.Model;

/// <summary>A limit that clients share. Its last part is reserved for those that hold little, so that a leak does not lock the others out.</summary>
/// <param name="ReservePart">4 for a quarter.</param>
internal readonly record struct SharedLimit(long Total, int ReservePart = 4)
{
    private const int ClientPartOfReserve = 8;

    /// <summary>Whether only the reserve is left.</summary>
    public bool IsShort(long used) => used >= Total - (Total / ReservePart);

    /// <summary>Whether a client may take one more.</summary>
    /// <param name="used">The number that all clients hold.</param>
    /// <param name="own">The number that this client holds.</param>
    public bool Admits(long used, long own) => !IsShort(used) || (used < Total && own <= Total / ReservePart / ClientPartOfReserve);
}
