using System.Text;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Gateway.Ui;
using Xunit;

namespace Kv.Gateway.Tests.Ui;

public sealed class KeySearchTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(20261224)]
    public void A_text_is_found_where_a_plain_comparison_finds_it(ulong seed)
    {
        var random = new Prng(seed);
        for (var round = 0; round < 3000; round++)
        {
            var (bytes, text) = (AnyText(random, random.NextInt(200)), AnyText(random, random.NextInt(1, 5)));
            var found = new AsciiText(Encoding.ASCII.GetBytes(text)).IndexIn(Encoding.ASCII.GetBytes(bytes));
            Assert.True(bytes.IndexOf(text, StringComparison.OrdinalIgnoreCase) == found, $"seed {seed}, round {round}: {text} in {bytes} at {found}");
        }
    }

    [Fact]
    public void An_interrupted_search_resumes_where_it_stopped_and_misses_nothing()
    {
        var (store, random) = (new MvccStore(), new Prng(3));
        var txn = store.BeginTxn();
        for (var i = 0; i < 3000; i++)
        {
            txn.Put(Encoding.ASCII.GetBytes($"k{i:0000}"), Encoding.ASCII.GetBytes(AnyText(random, 12)), LeaseId.None);
        }

        txn.End();
        store.Publish();
        var expected = store.Root.Range(new RangeQuery(KeyRange.All)).Value!.Kvs.ToArray()
            .Where(static kv => Encoding.ASCII.GetString(kv.ReadValue().Span).Contains("ab", StringComparison.OrdinalIgnoreCase))
            .Select(static kv => Encoding.ASCII.GetString(kv.Key)).ToList();

        var (search, found, range, parts) =
            (new KeySearch(new AsciiText("AB"u8), InKeys: false, InValues: true, Limit: 100), new List<string>(), KeyRange.All, 0);
        while (true)
        {
            var part = search.Run(store.Root, KeyAccess.All, range, static () => true);
            found.AddRange(part.Matches.Select(static match => Encoding.ASCII.GetString(match.Key.Key)));
            parts++;
            if (part.Next is null)
            {
                break;
            }

            range = new KeyRange([.. part.Next, 0], KeyRange.All.End);
        }

        Assert.Equal(expected, found);
        Assert.InRange(parts, 2, 100);
    }

    [Theory]
    [InlineData("käse", "s", "käse", 2)]
    [InlineData("ÿ", "ÿ", "ÿ", 0)]
    public void The_place_of_a_match_is_counted_in_characters(string value, string text, string excerpt, int offset)
    {
        var bytes = Encoding.UTF8.GetBytes(value);
        var at = bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text));
        var version = new KeyVersion([1], ArraySegment<byte>.Empty, new Revision(2, 0), 2, 1, LeaseId.None);
        Assert.Equal((excerpt, offset), SearchEndpoint.Excerpt(new KeyMatch(version, true, at, bytes, 0), Encoding.UTF8.GetByteCount(text)));
    }

    private static string AnyText(Prng random, int length) => string.Concat(Enumerable.Range(0, length).Select(_ => "aAbB@`[{"[random.NextInt(8)]));
}
