using System.Text;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests the names, envelopes, log objects and key files of a continuous backup.</summary>
public class BackupFormatTests
{
    private const string Hex = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08";
    private static readonly BackupKeys _keys = Keys(Hex);
    private static readonly BackupPosition _position = new(0x1234567, 0xabc, 255, 4096);

    [Fact]
    public void Names_are_pinned_and_other_names_are_ignored()
    {
        var (log, stored) = (new LogObject(16, _position, new NodeId(7), 0), new BaseObject(_position, new SegmentFolder(new NodeId(7), 10)));
        Assert.Equal("log/0000000001/234/0000000001234567-abc-ff-1000-10-7.kvlog", log.Name);
        Assert.Equal("bases/0000000001234567-abc-ff-1000-7-a.manifest", stored.Name);
        Assert.Equal((log, stored), (LogObject.TryParse(log.Name, 0), BaseObject.TryParse(stored.Name)));
        Assert.Equal(stored.Segments, SegmentFolder.Of("segments/7-a/x.kvseg.0"));
        Assert.Equal(new TimelineName(new ClusterId(1), 2, 11), TimelineName.TryParse("0000000000000001-0000000000000002-b"));
        Assert.All(["1-2", "lost+found", "", "0000000000000001-0000000000000002-0"], static name => Assert.Null(TimelineName.TryParse(name)));
        string[] foreign = [$"{log.Name}.bak", log.Name.Replace("/234/", "/235/", StringComparison.Ordinal), "log/"];
        Assert.All(foreign, static name => Assert.Null(LogObject.TryParse(name, 0)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_envelope_detects_every_flipped_bit_truncation_and_another_name(bool isEncrypted)
    {
        var (keys, whole) = (isEncrypted ? _keys : BackupKeys.None, new byte[ObjectEnvelope.Overhead + 5]);
        "hello"u8.CopyTo(whole.AsSpan(ObjectEnvelope.HeaderBytes));
        ObjectEnvelope.Seal("name", whole, keys);
        Assert.Equal("hello"u8.ToArray(), ObjectEnvelope.Open("name", whole.ToArray(), keys).ToArray());
        Assert.Throws<InvalidDataException>(() => ObjectEnvelope.Open("other", whole.ToArray(), keys));
        for (var bit = 0; bit < 8 * whole.Length; bit++)
        {
            byte[] flipped = [.. whole];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.Throws<InvalidDataException>(() => ObjectEnvelope.Open("name", flipped, keys));
            Assert.Throws<InvalidDataException>(() => ObjectEnvelope.Open("name", whole.AsMemory(0, bit / 8), keys));
        }
    }

    [Fact]
    public void An_object_without_encryption_is_accepted_only_if_the_key_file_says_so()
    {
        var whole = new byte[ObjectEnvelope.Overhead];
        ObjectEnvelope.Seal("name", whole, BackupKeys.None);
        var refusal = Assert.Throws<InvalidDataException>(() => ObjectEnvelope.Open("name", whole, _keys));
        Assert.Contains("not encrypted", refusal.Message, StringComparison.Ordinal);
        Assert.True(ObjectEnvelope.Open("name", whole, Keys($"{Hex}\nnone")).IsEmpty);
    }

    [Theory]
    [InlineData($"{Hex}\n")]
    [InlineData($"\uFEFF# from the vault\r\n\r\n  {Hex}\t# since March\r\n")]
    [InlineData("9F86D081884C7D659A2FEAA0C55AD015A3BF4F1B2B0B822CD15D6C15B0F00A08\rnone")]
    [InlineData("n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg=")]
    public void A_key_file_works_as_people_save_it(string text)
    {
        Assert.Equal(_keys.Current, Keys(text).Current);
        Assert.Equal(_keys.Current, BackupKeys.Parse("keys", [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(text.TrimStart('\uFEFF'))]).Current);
    }

    [Theory]
    [InlineData("", "has no key")]
    [InlineData("# only a comment", "has no key")]
    [InlineData($"{Hex}\nsecret", "line 2")]
    [InlineData($"{Hex}00", "line 1")]
    public void A_malformed_key_file_is_refused_without_showing_its_content(string text, string expected)
    {
        var message = Assert.Throws<InvalidDataException>(() => Keys(text)).Message;
        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_log_object_returns_its_entries_and_a_mutated_one_fails_only_as_malformed(int seed)
    {
        var (random, writer) = (new Random(seed), new LogContent.Writer());
        var entries = Enumerable.Range(10, 40).Select(index => (
            Entry: new AppliedEntry((ulong)index, (ulong)index / 8, EntryType.Normal, random.NextInt64(), random.NextInt64(1L << 42)),
            Data: random.GetItems<byte>([0, 1, 255], random.Next(30)))).ToList();
        writer.Begin("previous", electionBefore: 77);
        entries.ForEach(next => writer.Add(next.Entry, next.Data));
        using var buffer = writer.Finish();

        var content = new LogContent(buffer.Payload, 10);
        Assert.Equal("previous", content.Previous);
        Assert.Equal(
            entries.Select(static next => (next.Entry, Convert.ToHexString(next.Data), 77UL)),
            content.Entries().Select(static read => (
                new AppliedEntry(read.Entry.Index, read.Entry.Term, read.Entry.Type, read.After.Revision, read.After.Time),
                Convert.ToHexString(read.Entry.Data.Span), read.After.Election)));
        for (var round = 0; round < 2000; round++)
        {
            var mutated = buffer.Payload[..(round % 4 == 0 ? random.Next(4, buffer.Length) : buffer.Length)].ToArray();
            mutated[random.Next(mutated.Length)] ^= 0x01;
            Assert.True(Record.Exception(() => new LogContent(mutated, 10).Entries().Count()) is null or InvalidDataException);
        }
    }

    private static BackupKeys Keys(string text) => BackupKeys.Parse("keys", Encoding.UTF8.GetBytes(text));
}
