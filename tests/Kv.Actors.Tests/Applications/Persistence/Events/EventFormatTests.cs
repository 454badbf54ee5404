using System.Text;
using Kv.Actors.Events;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Pins the stored format of events, which every later release must read.</summary>
public sealed class EventFormatTests
{
    private static readonly EventRecord _event = new(
        "0f8fad5b-d9cb-469f-a165-70867728950e", 0x0102030405060708, 1, "Added, Shop", "v2", ["green", "red"], "{}"u8.ToArray())
    { Section = 300 };

    [Fact]
    public void An_event_has_these_bytes()
    {
        Assert.Equal(
            "01" + "AC02" + "0807060504030201" + "01" + "5BAD8F0FCBD99F46A16570867728950E" + "01"
                + "0B41646465642C2053686F70" + "027632" + "02" + "05677265656E" + "03726564" + "7B7D",
            Convert.ToHexString(_event.Encode().Span));
    }

    [Theory]
    [InlineData("0f8fad5b-d9cb-469f-a165-70867728950e")]
    [InlineData("0F8FAD5B-D9CB-469F-A165-70867728950E")]
    [InlineData("any text")]
    [InlineData("")]
    public void An_event_is_read_as_it_was_written(string writer)
    {
        var written = _event with { WriterGuid = writer };
        var read = EventRecord.Decode(written.Encode(), "key"u8);
        Assert.Equal(written with { Tags = [], Payload = default }, read with { Tags = [], Payload = default });
        Assert.Equal(written.Tags, read.Tags);
        Assert.Equal("{}"u8, read.Payload.Span);
    }

    [Theory]
    [InlineData("hello", "The key k has an event of version 104, and this program reads version 1: it was written by a later release, or is not an event.")]
    [InlineData("", "The key k does not hold a valid event: Unable to read beyond the end of the stream.")]
    [InlineData("\u0001\u0001", "The key k does not hold a valid event: Unable to read beyond the end of the stream.")]
    public void Malformed_event_bytes_are_reported(string value, string message) =>
        Assert.Equal(message, Assert.Throws<InvalidDataException>(() => EventRecord.Decode(Encoding.UTF8.GetBytes(value), "k"u8)).Message);

    [Theory]
    [InlineData("", "cart-17", "akka/events/cart-17/0000000000000005")]
    [InlineData("shop", "cart-17", "akka/events/@shop/cart-17/0000000000000005")]
    [InlineData("", "/system/sharding/cart%", "akka/events/%2Fsystem%2Fsharding%2Fcart%25/0000000000000005")]
    [InlineData("", "@shop/cart\n", "akka/events/%40shop%2Fcart%0A/0000000000000005")]
    [InlineData("", "wózek 🛒", "akka/events/wózek 🛒/0000000000000005")]
    public void An_event_s_key_names_its_persistence_id(string application, string id, string key)
    {
        var keys = new EventKeys(application);
        var made = EventKeys.Numbered(keys.EventsOf(id), 5);
        Assert.Equal(key, Encoding.UTF8.GetString(made));
        Assert.Equal((id, 5), (keys.IdOfEvent(made), EventKeys.NumberOf(made)));
        Assert.Equal(id, keys.IdOf(keys.Id(id)));
        var tag = keys.TagOf("a/b");
        Assert.Equal(made, keys.EventOf(tag, keys.Tagged(tag, 77, made)));
        Assert.Equal(77, EventKeys.SectionOf(tag, keys.Tagged(tag, 77, made)));
    }

    [Fact]
    public void Ids_of_a_named_application_differ_from_those_of_the_unnamed_one() => Assert.Null(new EventKeys("").IdOf(new EventKeys("shop").Id("cart")));

    [Theory]
    [InlineData("", "A persistence id, a tag or an application's name must not be empty. (Parameter 'name')")]
    [InlineData(null, "has more than 4096 bytes. (Parameter 'name')")]
    public void A_name_that_cannot_be_part_of_a_key_is_refused(string? name, string message) =>
        Assert.EndsWith(
            message, Assert.Throws<ArgumentException>(() => new EventKeys("").EventsOf(name ?? new string('x', 5000))).Message, StringComparison.Ordinal);
}
