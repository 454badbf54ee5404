using System.Globalization;
using System.Text;
using Kv.Actors.State;

namespace Kv.Actors.Bootstrap;

/// <summary>A view of an etcd database in which one member is the only member, and is not among the removed ones.</summary>
/// <remarks>A restore by etcd 3.4 leaves both lists of the saved cluster in the database, and the new member may have the id of a removed one.</remarks>
internal sealed class SingleMemberDatabase(IBucketSource source, ulong member) : IBucketSource
{
    private readonly byte[] _key = Encoding.ASCII.GetBytes(member.ToString("x", CultureInfo.InvariantCulture));

    /// <inheritdoc/>
    public IBucketCursor? Open(ReadOnlySpan<byte> name) => source.Open(name) switch
    {
        { } members when name.SequenceEqual("members"u8) => new FilteredCursor(members, key => key.SequenceEqual(_key)),
        { } removed when name.SequenceEqual("members_removed"u8) => new FilteredCursor(removed, key => !key.SequenceEqual(_key)),
        var other => other,
    };

    private sealed class FilteredCursor(IBucketCursor cursor, Func<ReadOnlySpan<byte>, bool> keeps) : IBucketCursor
    {
        public ReadOnlySpan<byte> Key => cursor.Key;

        public ReadOnlySpan<byte> Value => cursor.Value;

        public bool MoveNext()
        {
            while (cursor.MoveNext())
            {
                if (keeps(cursor.Key))
                {
                    return true;
                }
            }

            return false;
        }
    }
}
