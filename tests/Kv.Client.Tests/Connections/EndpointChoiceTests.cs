using Kv.Client.Connections;
using Microsoft.Extensions.Configuration;
using Xunit;

namespace Kv.Client.Tests.Connections;

public sealed class EndpointChoiceTests
{
    [Fact]
    public void The_choice_stays_until_the_endpoint_is_left_and_counts_a_failure_once()
    {
        var choice = new EndpointChoice(3, first: 2);
        Assert.Equal(2, choice.Current);
        Assert.True(choice.Leave(2));
        Assert.False(choice.Leave(2));                           // another call reports the same failure
        Assert.Equal(0, choice.Current);
    }

    [Fact]
    public void A_single_endpoint_is_not_left() => Assert.False(new EndpointChoice(1, 0).Leave(0));

    [Theory]
    [InlineData("localhost:2379", false, "http://localhost:2379/")]
    [InlineData("localhost:2379", true, "https://localhost:2379/")]
    [InlineData("https://kv-1:2379", false, "https://kv-1:2379/")]
    [InlineData("localhost", false, "http://localhost:2379/")]
    [InlineData("localhost:80", false, "http://localhost/")]
    [InlineData("::1", false, "http://[::1]:2379/")]
    [InlineData("[::1]:2380", true, "https://[::1]:2380/")]
    [InlineData("https://kv.example.com", false, "https://kv.example.com/")]          // behind a proxy, at the port of https
    public void An_endpoint_without_scheme_follows_the_certificates(string text, bool usesTls, string address) =>
        Assert.Equal(address, Endpoint.Parse(text, usesTls).ToString());

    [Theory]
    [InlineData(null, "http://connection:1")]
    [InlineData("", "http://connection:1")]                    // an empty list in a JSON file
    [InlineData("http://a:1,http://b:1", "http://a:1,http://b:1")]
    public void Endpoints_come_from_a_single_string_or_the_connection_string(string? text, string expected)
    {
        var options = new KvClientOptions();
        options.Read(
            new ConfigurationBuilder().AddInMemoryCollection([new("Kv:Client:Endpoints", text), new("ConnectionStrings:kv", "http://connection:1")]).Build(),
            KvClientOptions.Section, "kv");
        Assert.Equal([expected], options.Endpoints);
    }

    /// <summary>An Aspire host passes its server in an environment variable, while the application's file also lists endpoints.</summary>
    [Theory]
    [InlineData("Kv:Client:Endpoints")]
    [InlineData("Kv:Client:Endpoints:0")]
    public void A_connection_string_replaces_the_endpoints_of_an_earlier_source(string key)
    {
        var file = new ConfigurationBuilder().AddInMemoryCollection([new(key, "http://file:1")]);
        var options = new KvClientOptions();
        options.Read(file.AddInMemoryCollection([new("ConnectionStrings:kv", "http://aspire:1")]).Build(), KvClientOptions.Section, "kv");
        Assert.Equal(["http://aspire:1"], options.Endpoints);

        options = new KvClientOptions();
        options.Read(file.AddInMemoryCollection([new(key, "http://last:1")]).Build(), KvClientOptions.Section, "kv");
        Assert.Equal(["http://last:1"], options.Endpoints);
    }

    [Theory]
    [InlineData("http://root:secret@kv:2379")]
    [InlineData("root:secret@kv")]
    [InlineData("http://root:1/s@cret@kv:2379")]
    public void An_address_does_not_keep_the_password_of_its_endpoint(string endpoint)
    {
        using var kv = new KvClient(endpoint);

        Assert.Equal(["http://kv:2379"], kv.Maintenance.Endpoints);
    }

    [Theory]
    [InlineData("ftp://root:secret@kv", "'ftp://kv' is not a valid endpoint")]
    [InlineData("http://root:secret,more@kv:2379", "Write a comma in a password as %2C")]
    [InlineData("http://root:secret@a:2379,http://root:other@b:2379", "different users or passwords")]
    public void The_refusal_of_an_endpoint_does_not_show_its_password(string endpoint, string reason)
    {
        var refused = Assert.Throws<ArgumentException>(() => new KvClient(endpoint));

        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Settings_without_effect_are_reported()
    {
        var options = new KvClientOptions();
        options.Read(
            new ConfigurationBuilder()
                .AddInMemoryCollection(
                    [
                        new("Kv:Client:Endpoint", "http://a:1"), new("Kv:Client:Urls:0", "http://a:1"),
                        new("Kv:Client:away:Timeout", "00:00:01"), new("Kv:Client:Timeout", "5"),
                    ]).Build(),
            KvClientOptions.Section, "kv");
        var log = new LogOfATest();
        using var kv = new KvClient(options, log);
        Assert.Equal(
            "Warning: No endpoint is configured; trying http://localhost:2379/. Set Kv:Client:Endpoints, or the connection string kv, to use other endpoints",
            log.Lines.First());
        Assert.Equal(4, log.Lines.Count);
        Assert.Contains("Warning: The call timeout is 5.00:00:00. In configuration, a plain number means days: write 00:00:05 for 5 s", log.Lines);
        Assert.All(
            log.Lines.Skip(2),
            static line => Assert.Matches("^Warning: Kv:Client:(Endpoint|Urls) is not a client setting. The settings are Endpoints, User,", line));
    }

    [Fact]
    public void The_call_timeout_must_be_positive() =>
        Assert.Contains(
            "but must be positive", Assert.Throws<ArgumentException>(static () => new KvClient(new KvClientOptions { Timeout = TimeSpan.Zero })).Message,
            StringComparison.Ordinal);

    [Fact]
    public void An_invalid_endpoint_is_refused_immediately()
    {
        var refused = Assert.Throws<ArgumentException>(static () => new KvClient("ftp://kv"));
        Assert.StartsWith("'ftp://kv' is not a valid endpoint. Write http://HOST:PORT", refused.Message, StringComparison.Ordinal);
        Assert.Contains("contains only empty strings", Assert.Throws<ArgumentException>(static () => new KvClient("")).Message, StringComparison.Ordinal);
    }
}
