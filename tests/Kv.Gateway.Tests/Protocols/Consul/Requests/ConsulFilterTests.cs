using System.Text.Json;
using Kv.Gateway.Consul.Requests;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Requests;

public class ConsulFilterTests
{
    private static readonly JsonElement _item = ConsulJson.Parse("""
        {"Service":"web","Port":80,"Tags":["v1","a b"],"Meta":{"env":"prod","a.b":"c"},"Empty":[],"Checks":[{"Status":"passing"},{"Status":"critical"}]}
        """u8);

    private static readonly JsonElement _fields = ConsulJson.Parse("""
        {"Service":"","Port":0,"Tags":[""],"Meta":{"*":""},"Empty":[""],"Checks":[{"Status":""}],"Kind":"","Connect":{"Native":false}}
        """u8);

    [Theory]
    [InlineData("Service == web", true)]
    [InlineData("Service==\"web\"", true)]
    [InlineData("Service != `web`", false)]
    [InlineData("Port == 80", true)]
    [InlineData("\"a b\" in Tags", true)]
    [InlineData("v1 not in Tags", false)]
    [InlineData("Tags contains v1 and Service == api", false)]
    [InlineData("Service == api or (Tags not contains v2 and Meta.env == prod)", true)]
    [InlineData("not Service == web or not not Port == 80", true)]
    [InlineData("env in Meta and Meta[\"a.b\"] == c", true)]
    [InlineData("Empty is empty and Tags is not empty", true)]
    [InlineData("Meta.none is empty and Meta.none != x and not Meta.none == \"\"", true)]
    [InlineData("Kind == \"\" and Connect.Native == False and Connect.Native != 1", true)]
    [InlineData("Checks.Status != passing and Checks.Status not matches pass", true)]
    [InlineData("not Checks.Status == passing", false)]
    [InlineData("Service matches `^w.b$` and Service not matches x", true)]
    [InlineData("Service matches `^(?P<all>[[:alpha:]]+)$` and Port not matches `[[:alpha:][:punct:]]`", true)]
    [InlineData("\"/Meta/a.b\" == c and v1 in \"/Tags\"", true)]
    [InlineData("Checks.Status == critical", true)]
    [InlineData("Checks.Status == warning", false)]
    public void An_expression_selects_by_fields(string text, bool isSelected) => Assert.Equal(isSelected, Parse(text).Matches(_item));

    [Theory]
    [InlineData("Service")]
    [InlineData("Service ==")]
    [InlineData("Service = web")]
    [InlineData("(Service == web")]
    [InlineData("Service == web)")]
    [InlineData("Service == \"web")]
    [InlineData("Service matches `(`")]
    [InlineData("Service matches `(a)\\1`")]
    [InlineData("Service matches `(a{1000}){1000}`")]
    [InlineData("and")]
    [InlineData("Servce != web")]
    [InlineData("Meta.env.more == x")]
    [InlineData("Tags != v1")]
    [InlineData("Port != eighty")]
    [InlineData("Port contains 8")]
    [InlineData("x not in Checks")]
    [InlineData("Connect is not empty")]
    [InlineData("Service matches \"\\w\"")]
    public void What_is_no_expression_is_refused(string text) =>
        Assert.StartsWith(
            "Failed to create boolean expression evaluator: ", Assert.Throws<ConsulRefusal>(() => Parse(text)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_pattern_that_would_backtrack_takes_linear_time() => Assert.False(
        Parse("Service matches `^([a-z0-9]+-?)+$`").Matches(json =>
        {
            json.WriteStartObject();
            json.WriteString("Service", new string('a', 200) + "_");
            json.WriteEndObject();
        }));

    [Fact]
    public void All_patterns_and_items_share_one_time_limit_that_excludes_waiting()
    {
        var clock = new FakeTimeProvider();
        var filter = Parse("Service matches x or Service matches y", clock);
        clock.Advance(TimeSpan.FromMinutes(5));
        clock.AutoAdvanceAmount = FilterBudget.Limit / 5;
        Assert.False(filter.Matches(_item) || filter.Matches(_item));
        Assert.Contains("takes more than 5 s", Assert.Throws<ConsulRefusal>(() => filter.Matches(_item)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Deep_nesting_is_refused_before_it_fills_the_stack() =>
        Assert.Contains("nested", Assert.Throws<ConsulRefusal>(() => Parse(new string('(', 1_000_000))).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData(1)]
    public void Any_text_is_read_or_refused(int seed)
    {
        var random = new Random(seed);
        string[] words =
            ["Service", "==", "!=", "web", " ", "and", "or", "not", "in", "is", "empty", "(", ")", "\"", "`", "[", "]", ".", "contains", "matches", "\\"];
        for (var i = 0; i < 20_000; i++)
        {
            var text = string.Concat(Enumerable.Range(0, random.Next(12)).Select(_ => words[random.Next(words.Length)] + (random.Next(2) == 0 ? " " : "")));
            try
            {
                Parse(text).Matches(_item);
            }
            catch (ConsulRefusal)
            {
                // An invalid filter is rejected.
            }
        }
    }

    private static ConsulFilter Parse(string text, TimeProvider? clock = null) => ConsulFilter.Parse(text, _fields, clock);
}
