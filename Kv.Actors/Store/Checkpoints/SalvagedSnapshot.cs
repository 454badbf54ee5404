using System.Globalization;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Persistence.Bolt;

namespace Kv.Actors.Snapshots;

/// <summary>A snapshot of a state with lost values. It has the intact records, and is marked as compacted so far that no read can miss a lost one.</summary>
/// <remarks>
/// <code>
///  key   versions              saved      compacted to
///  a     2, 5 (lost), 9        9          9
///  b     3, 6 (lost)           nothing    the newest revision
///  c     4, 7                  4, 7
/// </code>
/// The versions before a lost one are left out too. Otherwise b would return to its old value, and etcd would miscount the versions of a.
/// </remarks>
internal sealed class SalvagedSnapshot
{
    private readonly StoreRoot _root;
    private readonly List<(KeyVersion Version, long? SupersededAt)> _lost;

    /// <summary>Reads all values to find the lost ones.</summary>
    public SalvagedSnapshot(StoreRoot root)
    {
        var keys = root.Kv;
        _root = root with { Takeover = TakeoverState.None };   // a cluster that is restored from the snapshot must accept writes
        var unreadable = keys.Records().Where(static record => !record.TryReadValue(out _));
        _lost = [.. unreadable.Select(record => (record, keys.SupersededAt(record)))];
        var neededCompactions = _lost.Select(lost => lost.SupersededAt ?? keys.CurrentRevision);
        CompactRevision = neededCompactions.Append(keys.CompactRevision).Max();
    }

    /// <summary>The oldest revision that a restored cluster can read.</summary>
    public long CompactRevision { get; }

    /// <summary>The number of live keys in the snapshot.</summary>
    public long Keys => _root.Kv.Stats.Keys - _lost.Count(static lost => lost.SupersededAt is null);

    /// <summary>Describes each lost value, in revision order.</summary>
    public IEnumerable<string> Losses => _lost.Select(static lost => lost.SupersededAt is { } revision
        ? string.Create(CultureInfo.InvariantCulture, $"{LostValues.NameOf(lost.Version)}, which revision {revision} has superseded")
        : string.Create(
            CultureInfo.InvariantCulture, $"key {RequestText.Of(lost.Version.Key)}, whose current value of revision {lost.Version.ModRevision} is damaged"));

    /// <summary>Writes the database in etcd's format, without the hash at its end.</summary>
    /// <param name="target">An empty, seekable stream.</param>
    public void WriteTo(Stream target)
    {
        var leftOut = new HashSet<Revision>();
        foreach (var (lost, _) in _lost)
        {
            leftOut.Add(lost.Revision);
            leftOut.UnionWith(_root.Kv.Versions(lost.Key, before: lost.ModRevision).Select(static older => older.Revision));
        }

        var writer = new BoltWriter(target);
        var records = _root.Kv.Records().Where(record => !leftOut.Contains(record.Revision));
        new ExportedDatabase(_root.Kv.CompactedTo(CompactRevision), EtcdMetadataMapper.From(_root), records).WriteTo(writer);
        writer.Finish();
    }
}
