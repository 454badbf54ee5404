using System.Globalization;
using System.Text;
using Akka.Event;

#pragma warning disable IDE0130 // Beside ActorLog.
namespace Kv;

/// <summary>A line of an actor's log.</summary>
public sealed class ActorLogLine : LogMessage
{
    private readonly string _text;
    private readonly object?[]? _arguments;
    private readonly string _file;
    private readonly int _line;

    internal ActorLogLine(ILogMessageFormatter formatter, string format, object?[]? arguments, (string Name, object? Value)[] fields, string file, int line)
        : base(formatter, arguments is null ? TemplateOf(format, fields) : format)
    {
        (_text, _arguments, Fields, _file, _line) = (format, arguments, fields, file, line);
    }

    /// <summary>The text without the fields.</summary>
    public string Message => _arguments is null ? _text : string.Format(CultureInfo.InvariantCulture, _text, _arguments);

    /// <summary>Fields of the line, in order.</summary>
    public IReadOnlyList<(string Name, object? Value)> Fields { get; }

    /// <summary>The source location: <c>StoreActor.cs:339</c>.</summary>
    public string Caller => PlaceOf(_file, _line);

    /// <summary>Formats a source location as etcd's logs do: the file name without its folder, and the line.</summary>
    public static string PlaceOf(string file, int line)
    {
        ArgumentNullException.ThrowIfNull(file);
        return string.Create(CultureInfo.InvariantCulture, $"{file[(file.LastIndexOfAny(['/', '\\']) + 1)..]}:{line}");
    }

    /// <inheritdoc/>
    public override string Unformatted() => Format;

    /// <inheritdoc/>
    public override IEnumerable<object> Parameters() =>
        _arguments is null
            ? Fields.Select(static field => Plain(field.Value))
            : _arguments[..(Array.FindLastIndex(_arguments, static argument => argument is not null) + 1)].Select(static argument => argument ?? "");

    /// <summary>The whole line for loggers that do not support fields: <c>removed member: removed-remote-peer-id 8e9e05c52164694d</c>.</summary>
    public override string ToString() => TextOf(Message, Fields);

    /// <summary>Writes any message with its fields in that form.</summary>
    public static string TextOf(string message, IReadOnlyList<(string Name, object? Value)> fields)
    {
        ArgumentNullException.ThrowIfNull(fields);
        var text = new StringBuilder(message);
        for (var i = 0; i < fields.Count; i++)
        {
            text.Append(CultureInfo.InvariantCulture, $"{(i == 0 ? ": " : " ")}{fields[i].Name} {Plain(fields[i].Value)}");
        }

        return text.ToString();
    }

    /// <summary>Returns a field's value for loggers that would print a list as the name of its type.</summary>
    private static object Plain(object? value) => value is IEnumerable<string> texts ? string.Join(',', texts) : value ?? "";

    /// <summary>
    /// Creates a message template, so that the loggers of an application with an embedded member receive the fields: <c>removed member: id {id}</c>.
    /// </summary>
    private static string TemplateOf(string text, (string Name, object? Value)[] fields) =>
        fields.Length == 0 ? text : $"{text}: {string.Join(' ', fields.Select(static field => $"{field.Name} {{{field.Name.Replace('-', '_')}}}"))}";
}
