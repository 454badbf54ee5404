using System.Text;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Gateway.Ui;
using Xunit;

namespace Kv.Gateway.Tests.Ui;

public sealed class FolderListingTests
{
    /// <summary>
    /// Uses short keys of few letters, so that keys and folders share names. Some keys are deleted, only some are readable, and page sizes vary.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(20261224)]
    public void A_folder_lists_the_same_names_as_a_full_scan(ulong seed)
    {
        var random = new Prng(seed);
        for (var round = 0; round < 300; round++)
        {
            var (store, live) = (new MvccStore(), new SortedSet<string>(StringComparer.Ordinal));
            for (var i = random.NextInt(40); i > 0; i--)
            {
                var (key, txn) = (AnyText(random, 1), store.BeginTxn());
                if (random.NextBool(0.2))
                {
                    txn.DeleteRange(KeyRange.One(Bytes(key)));
                    live.Remove(key);
                }
                else
                {
                    txn.Put(Bytes(key), default, LeaseId.None);
                    live.Add(key);
                }

                txn.End();
            }

            store.Publish();
            var ranges = Enumerable.Range(0, random.NextInt(4)).Select(_ => KeyRange.Prefix(AnyText(random, 0))).ToList();
            var access = random.NextBool(0.5) ? KeyAccess.All : new KeyAccess(KeyRanges.Union(ranges), KeyRanges.None);
            var (prefix, page) = (AnyText(random, 0), random.NextInt(1, 5));
            var expected = Model(live.Where(key => access.CanRead(Bytes(key))), prefix);
            var found = Pages(store.Root, access, prefix, page);
            Assert.True(
                expected.SequenceEqual(found),
                $"seed {seed}, round {round}, {prefix}: {string.Join(' ', expected)} are {string.Join(' ', found)}; keys {string.Join(' ', live)}");
        }
    }

    private static List<string> Pages(MvccRoot kv, KeyAccess access, string prefix, int page)
    {
        var (found, after) = (new List<string>(), (byte[]?)null);
        while (FolderListing.Enumerate(kv, access, Bytes(prefix), after).Take(page).ToList() is { Count: > 0 } entries)
        {
            found.AddRange(entries.Select(static entry => Line(Encoding.ASCII.GetString(entry.Name), entry.Key is not null, entry.Keys)));
            after = entries[^1].Name;
        }

        return found;
    }

    private static List<string> Model(IEnumerable<string> keys, string prefix) =>
        [.. keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal) && (key != prefix || !prefix.EndsWith('/')))
            .GroupBy(key => key.IndexOf('/', prefix.Length) is >= 0 and var slash ? key[..(slash + 1)] : key)
            .OrderBy(static group => group.Key, StringComparer.Ordinal)
            .Select(static group => Line(group.Key, group.Contains(group.Key), group.Count(key => key != group.Key)))];

    private static string Line(string name, bool isKey, long keys) => $"{name}{(isKey ? "!" : "")}{keys}";

    private static string AnyText(Prng random, int least) => string.Concat(Enumerable.Range(0, random.NextInt(least, 6)).Select(_ => "ab/"[random.NextInt(3)]));

    private static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);
}
