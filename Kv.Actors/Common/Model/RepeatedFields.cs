using Google.Protobuf;
using Google.Protobuf.Collections;

namespace Kv.Actors.Model;

/// <summary>Reads the lists of protobuf messages without an allocation.</summary>
internal static class RepeatedFields
{
    /// <summary>Returns the items for a loop that does not change the list. The list's own enumerator is an object.</summary>
    public static ReadOnlySpan<T> AsSpan<T>(this RepeatedField<T> items) => UnsafeCollectionOperations.AsSpan(items);
}
