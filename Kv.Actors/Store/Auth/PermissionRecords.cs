using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;

namespace Kv.Actors.Auth;

/// <summary>Helpers for the permission records of roles: validity, identity and order.</summary>
internal static class PermissionRecords
{
    /// <summary>The key range that a permission is for.</summary>
    public static KeyRange RangeOf(Permission permission) => new(permission.Key.ToByteArray(), permission.RangeEnd.ToByteArray());

    /// <summary>Whether a permission selects any key; an empty key, or an end at or before the key, does not.</summary>
    public static bool IsValid(Permission permission) => !permission.Key.IsEmpty && !RangeOf(permission).IsEmpty;

    /// <summary>Whether a permission is for exactly these keys.</summary>
    public static bool Is(Permission permission, ByteString key, ByteString rangeEnd) => permission.Key == key && permission.RangeEnd == rangeEnd;

    /// <summary>Orders permissions by key, then by end.</summary>
    public static int Compare(Permission a, Permission b)
    {
        var order = KeyComparer.Compare(a.Key.Span, b.Key.Span);
        return order != 0 ? order : KeyComparer.Compare(a.RangeEnd.Span, b.RangeEnd.Span);
    }
}
